-- client_min_messages counts as it is when a message arises.
DO $$ BEGIN SET LOCAL client_min_messages = error; RAISE WARNING 'unheard'; END $$;
DO $$ BEGIN RAISE NOTICE 'heard'; SET LOCAL client_min_messages = warning; RAISE NOTICE 'unheard'; END $$;
DO $$ BEGIN SET LOCAL client_min_messages = log; RAISE LOG 'heard'; END $$;
DO $$ BEGIN PERFORM set_config('client_min_messages', 'error', true); RAISE WARNING 'unheard'; RAISE INFO 'heard'; END $$;
CREATE FUNCTION quietly() RETURNS void LANGUAGE plpgsql SET client_min_messages = warning AS $$
BEGIN
    DROP TABLE IF EXISTS missing;
END $$;
SELECT quietly();
