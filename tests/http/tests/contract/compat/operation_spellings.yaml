# The operations in `same` have the same wire. Each one in `other` differs from all of them.
components:
  bearer: {type: http, scheme: Bearer}
  oauth: {type: oauth2}
  swagger: {type: apiKey, in: header, name: Authorization, description: A bearer token}
  key: {type: apiKey, in: header, name: authorization}
  token: {type: apiKey, in: header, name: Authorization, x-prefix: Token}
cases:
  base paths:
    same:
      - {path: /a, servers: [url: "https://example.com/v1/"]}
      - {path: /a, servers: [{url: "//{host}/{version}", variables: {version: {default: v1}}}]}
      - {path: /v1/%61}
    other: [path: /v2/a, path: /v1/a/]
  base paths of deployments:
    same: [servers: [url: /api], servers: [url: /]]
  parameters inside a segment:
    same:
      - {path: "/{a}...{b}", parameters: [{name: b, in: path, schema: &int {type: integer}}]}
      - {path: "/{b}...{a}", parameters: [{name: a, in: path, schema: *int}, {name: b, in: path, schema: &str {type: string}}]}
    other:
      - {path: "/{a}...{b}", parameters: [{name: b, in: path, schema: *str}]}
      - {path: "/{a}...{b}", parameters: [{name: b, in: path, schema: *int, x-multi-segment: true}]}
  scalar parameters:
    same:
      - parameters: [{name: a, in: query, schema: &one {type: integer, default: 1}}]
      - parameters: [{name: a, in: query, explode: false, schema: {anyOf: [*one, type: "null"]}}]
      - parameters: [{name: all, in: query, schema: {properties: {a: *one}}}, {name: Content-Type, in: header, required: true}]
    other:
      - parameters: [{name: a, in: query, schema: {type: integer, default: 2}}]
      - parameters: [{name: all, in: query, style: deepObject, schema: {properties: {a: *one}}}]
  lists:
    same:
      - parameters: [{name: a, in: query, schema: &list {items: *int}}]
      - parameters: [{name: a, in: query, schema: *list, style: pipeDelimited, explode: true}]
    other: [parameters: [{name: a, in: query, schema: *list, style: pipeDelimited}]]
  forms:
    same:
      - requestBody: {content: {multipart/form-data: {schema: &form {properties: {a: *list}}}}}
      - requestBody: {content: {multipart/form-data: {schema: *form, encoding: {a: {style: form, explode: true}}}}}
    other: [requestBody: {content: {multipart/form-data: {schema: *form, encoding: {a: {explode: false}}}}}]
  media ranges:
    same: [requestBody: &json {content: {application/json: {schema: *form}}}, requestBody: {content: {"*/*": {schema: *form}}}]
    other: [requestBody: &text {content: {application/json: {schema: *str}}}]
  uploads:
    same: [requestBody: &png {content: {image/png: {schema: &bytes {type: string, format: binary}}}}]
    other: [requestBody: &any {content: {"*/*": {schema: *bytes}}}]
  downloads:
    same: [responses: {200: *png}, responses: {200: *any}, responses: {200: {<<: *any, headers: {Content-Length: {}}}}]
    other: [responses: {200: *json}]
  error statuses:
    same:
      - responses: {204: {}, default: *json}
      - responses: {204: *text, 4XX: *json, 5xx: *json}
      - responses: {204: {}, 404: *json, default: *json}
    other: [responses: {204: {}, 404: *text, default: *json}]
  success ranges:
    same: [responses: {200: *json}, responses: {2XX: *json}]
    other: [responses: {2XX: *text}]
  events:
    same:
      - responses: {200: {content: {text/event-stream: {schema: *form}}}}
      - responses: {200: {content: {text/event-stream: {schema: {properties: {data: {contentSchema: *form}}}}}}}
    other: [responses: {200: {content: {text/event-stream: {schema: *int}}}}]
  bearer tokens:
    same: [security: [bearer: []], security: [oauth: []], security: [swagger: []]]
    other: [security: [token: []]]
  token prefixes:
    same: [security: [key: []], security: [token: []]]
    other: [security: [bearer: []]]
