-- When the assignment of a row checks the domains of its fields.
CREATE DOMAIN required AS int NOT NULL CHECK (VALUE > 0);
CREATE TABLE t (a required, b required);
DO $$ DECLARE x t; BEGIN SELECT * INTO x FROM t; RAISE NOTICE '%', x; END $$;
DO $$ DECLARE x t; BEGIN FOR x IN SELECT 1, 2 FROM t LOOP END LOOP; RAISE NOTICE '%', x; END $$;
DO $$ DECLARE x t; BEGIN SELECT t.* INTO x FROM (SELECT) s LEFT JOIN t ON true; RAISE NOTICE '%', x; END $$;
DO $$ DECLARE x t; y t; BEGIN SELECT y.a, 2 INTO x; RAISE NOTICE '%', x; END $$;
DO $$ DECLARE x t; BEGIN SELECT 1::required INTO x; END $$;
DO $$ DECLARE x t; BEGIN SELECT 1::required, 0 INTO x; END $$;
