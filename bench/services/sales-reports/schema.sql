CREATE TABLE sales (id serial PRIMARY KEY, region text NOT NULL, cents int NOT NULL);
CREATE TABLE refunds (sale_id int PRIMARY KEY REFERENCES sales, cents int NOT NULL);

INSERT INTO sales (region, cents) VALUES ('north', 1200), ('north', 4300), ('south', 900);
INSERT INTO refunds VALUES (2, 300);
