CREATE TABLE products (sku text PRIMARY KEY, cents int NOT NULL);
CREATE TABLE price_history (sku text NOT NULL REFERENCES products, cents int NOT NULL, valid_from timestamptz NOT NULL);

INSERT INTO products VALUES ('lamp', 4000);
INSERT INTO price_history VALUES ('lamp', 4000, '2020-01-01');
