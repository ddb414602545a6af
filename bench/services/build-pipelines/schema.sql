CREATE TABLE pipelines (id serial PRIMARY KEY, branch text NOT NULL, state text NOT NULL DEFAULT 'running');
CREATE TABLE steps (
  pipeline_id int REFERENCES pipelines,
  name text,
  state text NOT NULL DEFAULT 'running',
  PRIMARY KEY (pipeline_id, name)
);
CREATE TABLE artifacts (id serial PRIMARY KEY, pipeline_id int NOT NULL REFERENCES pipelines, file text NOT NULL);
