import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import org.postgresql.PGConnection;
import org.postgresql.replication.PGReplicationStream;

/** Reads one transaction of a slot through each port. Arguments: database, ports. */
public class Replication {
    static Connection connect(String database, String port, boolean replicates)
            throws SQLException {
        return DriverManager.getConnection("jdbc:postgresql://127.0.0.1:" + port + "/" + database
            + "?user=postgres" + (replicates
                ? "&replication=database&preferQueryMode=simple&assumeMinServerVersion=10" : ""));
    }

    static void readOne(Connection c, String slot) throws SQLException {
        PGReplicationStream stream = c.unwrap(PGConnection.class).getReplicationAPI()
            .replicationStream().logical().withSlotName(slot)
            .withSlotOption("include-xids", false).start();
        for (String line = ""; !line.equals("COMMIT"); ) {
            ByteBuffer message = stream.read();
            line = StandardCharsets.UTF_8.decode(message).toString();
            if (line.startsWith("table")) {
                System.out.println(line);
            }
        }
        stream.setFlushedLSN(stream.getLastReceiveLSN());
        stream.forceUpdateStatus();
        stream.close();
    }

    public static void main(String[] args) throws SQLException {
        String name = args[0];
        try (Connection sql = connect(name, args[1], false);
                Connection c = connect(name, args[1], true)) {
            sql.createStatement().execute("create table t (id int primary key)");
            c.unwrap(PGConnection.class).getReplicationAPI().createReplicationSlot().logical()
                .withSlotName(name).withOutputPlugin("test_decoding").make();
            for (int i = 1; i < args.length; i++) {
                sql.createStatement().execute("insert into t values (" + i + ")");
            }
        }
        for (int i = 1; i < args.length; i++) {
            try (Connection c = connect(name, args[i], true)) {
                readOne(c, name);
            }
        }
    }
}
