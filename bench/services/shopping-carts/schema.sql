CREATE TABLE products (sku text PRIMARY KEY, cents int NOT NULL);
CREATE TABLE coupons (code text PRIMARY KEY, percent int NOT NULL);

INSERT INTO products VALUES ('kettle', 3500), ('mug', 800);
INSERT INTO coupons VALUES ('SPRING', 10);
