CREATE TABLE migrations (name text PRIMARY KEY);
