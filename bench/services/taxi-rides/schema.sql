CREATE TABLE drivers (name text PRIMARY KEY, on_duty boolean NOT NULL);
CREATE TABLE rides (id serial PRIMARY KEY, pickup text NOT NULL, driver text REFERENCES drivers);

INSERT INTO drivers VALUES ('bob', true);
