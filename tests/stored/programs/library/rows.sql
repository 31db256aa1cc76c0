INSERT INTO author (name) VALUES ('Austen'), ('Joyce');
INSERT INTO book (author_id, title, price, shelf) VALUES (1, 'Emma', 990, 'A1'), (2, 'Ulysses', 1290, NULL);
