# Every rule that redocly recommends is an error, except those listed here.
extends:
  - recommended-strict
rules:
  info-license: off
  # A service without authentication is legal. spectral checks that the schemes in use are defined.
  security-defined: off
  # A method without input may have no 4xx response.
  operation-4xx-response: warn
  # A method may only redirect. spectral requires a 2xx or 3xx response.
  operation-2xx-response: off
  no-unused-components: warn
  # The server of an example may well be example.com.
  no-server-example.com: off
  # Doc comments on methods and tags are optional.
  operation-summary: off
  tag-description: off
  # A path may end in a slash.
  no-path-trailing-slash: off
