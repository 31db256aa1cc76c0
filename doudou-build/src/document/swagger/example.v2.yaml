swagger: 2.0
host: example.com
basePath: /v1
schemes: [https]
securityDefinitions:
  basic: {type: basic}
  oauth: {type: oauth2, flow: application, tokenUrl: /token, scopes: {}}
parameters:
  ids: {name: ids, in: query, type: array, items: {type: integer}}
  pet: {name: pet, in: body, required: true, schema: {$ref: "#/definitions/Pet"}}
responses:
  Text: {schema: {type: string}, headers: {Age: {type: integer}}}
paths:
  /pets:
    parameters: [{$ref: "#/parameters/ids"}]
    get: {produces: [image/png], responses: {200: {}}}
    put:
      parameters: [{$ref: "#/parameters/pet"}]
      responses: {200: {$ref: "#/responses/Text"}}
    post:
      produces: [text/plain]
      parameters:
        - {name: ids, in: query, type: array, collectionFormat: multi}
        - {name: photo, in: formData, type: file, required: true}
        - {name: tags, in: formData, type: array, collectionFormat: pipes}
      responses: {200: {$ref: "#/responses/Text"}}
definitions:
  Pet:
    discriminator: kind
    example: {type: file}
    properties:
      $ref: {type: string}
      parent: {$ref: "#/definitions/Pet", x-nullable: true}
