CREATE TABLE senders (name text PRIMARY KEY, messages_per_second int NOT NULL);
CREATE TABLE opt_outs (recipient text PRIMARY KEY);
CREATE TABLE messages (id serial PRIMARY KEY, sender text NOT NULL REFERENCES senders, recipient text NOT NULL, body text NOT NULL);

INSERT INTO senders VALUES ('acme', 5);
