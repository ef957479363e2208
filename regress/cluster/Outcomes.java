import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;

/** Runs transactions for outcomes.py by way of pgjdbc: each line of input is one, its
 * form and its statements parted by tabs. Says for each its id, how far it came, and the error. */
public class Outcomes {
	static String id, step;

	static void run(Connection c, String[] words) throws SQLException {
		boolean atomic = words[0].equals("atomic");
		c.setAutoCommit(atomic);
		try (Statement s = c.createStatement()) {
			step = "begin";
			if (atomic)
				s.execute("begin atomic");
			try (ResultSet r = s.executeQuery("select skaidb.txn_id()")) {
				r.next();
				id = r.getString(1);
			}
			step = "run";
			for (int i = 1; i < words.length; i++)
				s.execute(words[i]);
			step = "commit";
			if (atomic)
				s.execute("commit");
			else
				c.commit();
			step = "done";
		}
	}

	public static void main(String[] a) throws Exception {
		BufferedReader in = new BufferedReader(
			new InputStreamReader(System.in, "UTF-8"));
		Connection c = null;
		String line;
		while ((line = in.readLine()) != null) {
			String code = "-";
			id = "-";
			step = "connect";
			try {
				if (c == null || c.isClosed())
					c = DriverManager.getConnection(a[0]);
				run(c, line.split("\t"));
			} catch (SQLException e) {
				code = String.valueOf(e.getSQLState());
				// Another one for the next: this one may be half open.
				if (c != null)
					c.abort(Runnable::run);
				c = null;
			}
			System.out.println(id + " " + step + " " + code);
			System.out.flush();
		}
	}
}
