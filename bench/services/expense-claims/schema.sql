CREATE TABLE claims (reference text PRIMARY KEY, user_id int NOT NULL REFERENCES users);
CREATE TABLE claim_lines (
  claim text REFERENCES claims,
  position int,
  cents int NOT NULL,
  PRIMARY KEY (claim, position)
);
