-- The tables that every service has. platform.mjs uses them in each request.
CREATE TABLE tenants (id int PRIMARY KEY, name text NOT NULL, suspended boolean NOT NULL DEFAULT false);
CREATE TABLE users (id int PRIMARY KEY, tenant_id int NOT NULL REFERENCES tenants, name text NOT NULL, last_seen_at timestamptz);
CREATE TABLE api_keys (key text PRIMARY KEY, user_id int NOT NULL REFERENCES users);
CREATE TABLE grants (user_id int REFERENCES users, permission text, PRIMARY KEY (user_id, permission));
CREATE TABLE settings (tenant_id int PRIMARY KEY REFERENCES tenants, locale text NOT NULL, requests_per_minute int NOT NULL);
CREATE TABLE maintenance_windows (tenant_id int NOT NULL REFERENCES tenants, during tstzrange NOT NULL);
CREATE TABLE subscriptions (tenant_id int PRIMARY KEY REFERENCES tenants, plan text NOT NULL);
CREATE TABLE plans (name text PRIMARY KEY, premium boolean NOT NULL);
CREATE TABLE overdue_bills (id serial PRIMARY KEY, tenant_id int NOT NULL REFERENCES tenants);
CREATE TABLE rate_limits (bucket text PRIMARY KEY, hits int NOT NULL);
CREATE TABLE api_usage (tenant_id int PRIMARY KEY REFERENCES tenants, requests int NOT NULL DEFAULT 0);
CREATE TABLE notices (id serial PRIMARY KEY, user_id int NOT NULL REFERENCES users, body text NOT NULL);
CREATE TABLE audit_log (
  id serial PRIMARY KEY,
  user_id int NOT NULL,
  action text NOT NULL,
  status int NOT NULL,
  logged_at timestamptz NOT NULL DEFAULT now()
);

INSERT INTO tenants VALUES (1, 'Acme');
INSERT INTO users VALUES (1, 1, 'ann'), (2, 1, 'bob'), (3, 1, 'cleo');
INSERT INTO api_keys SELECT 'key-' || name, id FROM users;
INSERT INTO grants SELECT id, unnest(ARRAY['read', 'write']) FROM users;
INSERT INTO settings VALUES (1, 'en', 1000);
INSERT INTO plans VALUES ('free', false), ('business', true);
INSERT INTO subscriptions VALUES (1, 'business');
INSERT INTO api_usage VALUES (1);
