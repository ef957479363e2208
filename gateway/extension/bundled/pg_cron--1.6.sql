-- The tables and functions of pg_cron. gateway/cron/ runs the jobs.

DO $$
BEGIN
    IF current_database() <> current_setting('cron.database_name') THEN
        RAISE EXCEPTION 'can only create extension in database %',
            current_setting('cron.database_name')
            USING HINT = 'Use cron.schedule_in_database there, or change '
                'cron.database_name with ALTER SYSTEM.';
    END IF;
END $$;

CREATE SCHEMA cron;

CREATE SEQUENCE cron.jobid_seq;
CREATE TABLE cron.job (
    jobid bigint PRIMARY KEY DEFAULT nextval('cron.jobid_seq'),
    schedule text NOT NULL,
    command text NOT NULL,
    nodename text NOT NULL DEFAULT 'localhost',
    nodeport integer NOT NULL DEFAULT current_setting('port')::integer,
    database text NOT NULL DEFAULT current_database(),
    username text NOT NULL DEFAULT current_user,
    active boolean NOT NULL DEFAULT true,
    jobname text,
    CONSTRAINT jobname_username_uniq UNIQUE (jobname, username)
);

CREATE SEQUENCE cron.runid_seq;
CREATE TABLE cron.job_run_details (
    jobid bigint,
    runid bigint PRIMARY KEY DEFAULT nextval('cron.runid_seq'),
    job_pid integer,
    database text,
    username text,
    command text,
    status text,
    return_message text,
    start_time timestamptz,
    end_time timestamptz
);

-- The policy also keeps a role that may write cron.job from naming another role.
ALTER TABLE cron.job ENABLE ROW LEVEL SECURITY;
ALTER TABLE cron.job_run_details ENABLE ROW LEVEL SECURITY;
CREATE POLICY cron_job_policy ON cron.job USING (username = current_user);
CREATE POLICY cron_job_run_details_policy ON cron.job_run_details
    USING (username = current_user);
GRANT SELECT ON cron.job, cron.jobid_seq, cron.runid_seq TO PUBLIC;
GRANT SELECT, DELETE ON cron.job_run_details TO PUBLIC;

SELECT pg_extension_config_dump(name::regclass, '')
FROM unnest(ARRAY['cron.job', 'cron.jobid_seq', 'cron.job_run_details', 'cron.runid_seq']) name;

-- The next two functions run with the privileges of their callers below, which pass on the role
-- that has called them. Errors have the SQLSTATE that programs for pg_cron expect.

CREATE FUNCTION cron.check_job(caller oid, schedule text, database text, username text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    runner record;
BEGIN
    PERFORM skaidb.cron_next(schedule, now(), 'UTC');
    SELECT oid, rolsuper, rolcanlogin INTO runner FROM pg_roles WHERE rolname::text = username;
    IF runner.oid IS DISTINCT FROM caller
        AND NOT (SELECT rolsuper FROM pg_roles WHERE oid = caller) THEN
        RAISE internal_error USING MESSAGE = 'must be superuser to create a job for another role';
    ELSIF runner.oid IS NULL THEN
        RAISE internal_error USING MESSAGE = format('role "%s" does not exist', username);
    ELSIF NOT runner.rolcanlogin THEN
        RAISE internal_error USING MESSAGE = format('role "%s" can not log in', username),
            DETAIL = 'A job runs in a session of its role.';
    ELSIF runner.rolsuper AND NOT current_setting('cron.enable_superuser_jobs')::boolean THEN
        RAISE internal_error USING MESSAGE = 'cannot schedule jobs as superuser',
            DETAIL = 'cron.enable_superuser_jobs is off.';
    ELSIF NOT has_database_privilege(runner.oid, database, 'CONNECT') THEN
        RAISE internal_error USING MESSAGE =
            format('User %s does not have CONNECT privilege on %s', username, database);
    END IF;
END $$;

-- The launcher recognizes this script's extension by this function.
CREATE FUNCTION cron.store_job(caller oid, new_job cron.job)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
    id bigint;
BEGIN
    IF new_job.schedule IS NULL OR new_job.command IS NULL OR new_job.database IS NULL THEN
        RAISE internal_error USING MESSAGE = 'schedule, command and database can not be NULL';
    END IF;
    new_job.username := coalesce(new_job.username, pg_get_userbyid(caller));
    PERFORM cron.check_job(caller, new_job.schedule, new_job.database, new_job.username);
    INSERT INTO cron.job (schedule, command, database, username, active, jobname)
    VALUES (new_job.schedule, new_job.command, new_job.database, new_job.username,
        coalesce(new_job.active, true), new_job.jobname)
    ON CONFLICT (jobname, username) DO UPDATE
    SET schedule = excluded.schedule, command = excluded.command, database = excluded.database
    RETURNING jobid INTO id;
    RETURN id;
END $$;

CREATE FUNCTION cron.schedule(schedule text, command text) RETURNS bigint
LANGUAGE plpgsql STRICT SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    RETURN cron.store_job(skaidb.calling_role(),
        ROW(NULL, schedule, command, NULL, NULL, current_database(), NULL, true, NULL)::cron.job);
END $$;

CREATE FUNCTION cron.schedule(job_name text, schedule text, command text) RETURNS bigint
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF job_name IS NULL THEN
        RAISE internal_error USING MESSAGE = 'job_name can not be NULL';
    END IF;
    RETURN cron.store_job(skaidb.calling_role(),
        ROW(NULL, schedule, command, NULL, NULL, current_database(), NULL, true,
            job_name)::cron.job);
END $$;

CREATE FUNCTION cron.schedule_in_database(job_name text, schedule text, command text,
    database text, username text DEFAULT NULL, active boolean DEFAULT true) RETURNS bigint
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF job_name IS NULL THEN
        RAISE internal_error USING MESSAGE = 'job_name can not be NULL';
    END IF;
    RETURN cron.store_job(skaidb.calling_role(),
        ROW(NULL, schedule, command, NULL, NULL, database, username, active, job_name)::cron.job);
END $$;

CREATE FUNCTION cron.alter_job(job_id bigint, schedule text DEFAULT NULL, command text DEFAULT NULL,
    database text DEFAULT NULL, username text DEFAULT NULL, active boolean DEFAULT NULL)
RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_variable
DECLARE
    caller oid := skaidb.calling_role();
    changed cron.job;
BEGIN
    IF num_nonnulls(schedule, command, database, username, active) = 0 THEN
        RAISE internal_error USING MESSAGE = 'no updates specified';
    END IF;
    UPDATE cron.job j
    SET schedule = coalesce(schedule, j.schedule), command = coalesce(command, j.command),
        database = coalesce(database, j.database), username = coalesce(username, j.username),
        active = coalesce(active, j.active)
    WHERE j.jobid = job_id AND (j.username = pg_get_userbyid(caller)
        OR (SELECT r.rolsuper FROM pg_roles r WHERE r.oid = caller))
    RETURNING j.* INTO changed;
    IF NOT FOUND THEN
        RAISE internal_error USING MESSAGE =
            format('Job %s does not exist or you don''t own it', job_id);
    END IF;
    -- A job that can no longer run must still be able to become inactive.
    IF num_nonnulls(schedule, database, username) > 0 THEN
        PERFORM cron.check_job(caller, schedule, changed.database, changed.username);
    END IF;
END $$;

CREATE FUNCTION cron.unschedule(job_id bigint) RETURNS boolean
LANGUAGE plpgsql STRICT SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    caller oid := skaidb.calling_role();
BEGIN
    DELETE FROM cron.job WHERE jobid = job_id AND (username = pg_get_userbyid(caller)
        OR has_table_privilege(caller, 'cron.job', 'DELETE'));
    IF FOUND THEN
        RETURN true;
    ELSIF EXISTS (SELECT FROM cron.job WHERE jobid = job_id) THEN
        RAISE insufficient_privilege USING MESSAGE = 'permission denied for table job';
    END IF;
    RAISE internal_error USING MESSAGE = format('could not find valid entry for job %s', job_id);
END $$;

CREATE FUNCTION cron.unschedule(job_name text) RETURNS boolean
LANGUAGE plpgsql STRICT SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    caller text := pg_get_userbyid(skaidb.calling_role());
BEGIN
    DELETE FROM cron.job WHERE jobname = job_name AND username = caller;
    IF FOUND THEN
        RETURN true;
    END IF;
    RAISE internal_error USING MESSAGE =
        format('could not find valid entry for job ''%s''', job_name);
END $$;

REVOKE ALL ON FUNCTION cron.check_job, cron.store_job, cron.alter_job, cron.schedule_in_database
FROM PUBLIC;
