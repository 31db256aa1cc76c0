-- MySQL 9.7
CREATE TABLE `t_top` (
  `kind` enum('A') NOT NULL,
  `level` enum('Low','High') NOT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci;
CREATE TABLE `t_low` (
  `kind` enum('X','Y') NOT NULL,
  `size` enum('Small','Large') NOT NULL,
  `seen` datetime NOT NULL,
  `left` datetime NOT NULL,
  `born` date NOT NULL,
  `shade` enum('dark','light') NOT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci;
