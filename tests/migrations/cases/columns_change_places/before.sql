CREATE TABLE user (id int NOT NULL PRIMARY KEY, name varchar(255) NOT NULL, age int NOT NULL);
INSERT INTO user VALUES (1, 'Ann', 30);
