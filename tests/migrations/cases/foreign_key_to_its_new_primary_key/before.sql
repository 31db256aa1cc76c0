CREATE TABLE category (id int unsigned NOT NULL, parent_id int unsigned);
