CREATE TABLE teams (name text PRIMARY KEY, revision int NOT NULL DEFAULT 0);
CREATE TABLE team_members (team text REFERENCES teams, person text, PRIMARY KEY (team, person));

INSERT INTO teams VALUES ('design');
