post_hooks: []
content_type_overrides:
  text/plain: application/octet-stream
