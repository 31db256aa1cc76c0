ALTER TABLE `category` ADD PRIMARY KEY (`id`), ADD KEY `fk_parent_id_category_id` (`parent_id`);
ALTER TABLE `category` ADD CONSTRAINT `fk_parent_id_category_id` FOREIGN KEY (`parent_id`) REFERENCES `category` (`id`) ON DELETE SET NULL;
