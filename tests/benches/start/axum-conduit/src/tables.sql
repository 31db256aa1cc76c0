CREATE TABLE IF NOT EXISTS user (
    id INTEGER PRIMARY KEY, username TEXT NOT NULL UNIQUE, email TEXT NOT NULL UNIQUE,
    password_hash TEXT NOT NULL, bio TEXT, image TEXT
);
CREATE TABLE IF NOT EXISTS follow (
    follower_id INTEGER REFERENCES user, followee_id INTEGER REFERENCES user,
    PRIMARY KEY (follower_id, followee_id)
);
CREATE TABLE IF NOT EXISTS article (
    id INTEGER PRIMARY KEY, slug TEXT NOT NULL UNIQUE, title TEXT NOT NULL,
    description TEXT NOT NULL, body TEXT NOT NULL, author_id INTEGER NOT NULL REFERENCES user,
    created_at TEXT DEFAULT (datetime('subsec')), updated_at TEXT DEFAULT (datetime('subsec'))
);
CREATE TABLE IF NOT EXISTS tag (
    article_id INTEGER REFERENCES article ON DELETE CASCADE, name TEXT,
    PRIMARY KEY (article_id, name)
);
CREATE TABLE IF NOT EXISTS favorite (
    article_id INTEGER REFERENCES article ON DELETE CASCADE, user_id INTEGER REFERENCES user,
    PRIMARY KEY (article_id, user_id)
);
CREATE TABLE IF NOT EXISTS comment (
    id INTEGER PRIMARY KEY, article_id INTEGER NOT NULL REFERENCES article ON DELETE CASCADE,
    author_id INTEGER NOT NULL REFERENCES user, body TEXT NOT NULL,
    created_at TEXT DEFAULT (datetime('subsec'))
);
