# Rules that require optional descriptions are off. All other rules are errors.
extends: ["spectral:oas"]
rules:
  info-contact: off
  info-description: off
  operation-description: off
  operation-tags: off
  oas3-api-servers: off
  oas3-unused-component: off
  # A path may end in a slash.
  path-keys-no-trailing-slash: off

  duplicated-entry-in-enum: error
  no-eval-in-markdown: error
  no-script-tags-in-markdown: error
  oas3-callbacks-in-callbacks: error
  oas3-examples-value-or-externalValue: error
  oas3-operation-security-defined: error
  oas3-server-trailing-slash: error
  oas3_1-callbacks-in-webhook: error
  oas3_1-servers-in-webhook: error
  operation-operationId: error
  operation-operationId-valid-in-url: error
  operation-parameters: error
  operation-success-response: error
  operation-tag-defined: error
  path-declarations-must-exist: error
  path-not-include-query: error
  typed-enum: error

  # HTTP gives the body of a GET or HEAD request no meaning, and clients refuse to send one.
  get-without-body:
    description: GET and HEAD have no request body.
    message: "{{description}}"
    severity: error
    given: "$.paths[*][get,head].requestBody"
    then:
      function: falsy
