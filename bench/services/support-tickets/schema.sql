CREATE TABLE tickets (id serial PRIMARY KEY, subject text NOT NULL);
CREATE TABLE uploads (
  id serial PRIMARY KEY,
  file text NOT NULL,
  ticket_id int REFERENCES tickets,
  uploaded_at timestamptz NOT NULL DEFAULT now()
);
CREATE TABLE cleanups (id serial PRIMARY KEY, done boolean NOT NULL DEFAULT false);

INSERT INTO uploads (file, uploaded_at) VALUES ('draft.txt', '2020-01-01'), ('screenshot.png', '2020-01-02');
