CREATE TABLE charges (id BIGSERIAL PRIMARY KEY, account TEXT NOT NULL, payment TEXT NOT NULL, idempotency_key TEXT UNIQUE);
CREATE INDEX ON charges (account);
