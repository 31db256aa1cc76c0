openapi: 3.0.3
servers: [{url: "https://example.com/v1"}]
paths:
  /pets:
    get:
      parameters: [{$ref: "#/components/parameters/ids"}]
      responses: {200: {content: {image/png: {}}}}
    put:
      parameters: [{$ref: "#/components/parameters/ids"}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Pet"}}}
      responses: {200: {$ref: "#/components/responses/Text"}}
    post:
      parameters: [{name: ids, in: query, schema: {type: array}, style: form, explode: true}]
      requestBody:
        required: true
        content:
          multipart/form-data:
            schema:
              type: object
              properties: {photo: {type: string, format: binary}, tags: {type: array}}
              required: [photo]
            encoding: {tags: {style: pipeDelimited, explode: false}}
      responses:
        200:
          headers: {Age: {schema: {type: integer}}}
          content: {text/plain: {schema: {type: string}}}
components:
  securitySchemes:
    basic: {type: http, scheme: basic}
    oauth: {type: oauth2, flows: {clientCredentials: {tokenUrl: /token, scopes: {}}}}
  parameters:
    ids: {name: ids, in: query, schema: {type: array, items: {type: integer}}, style: form, explode: false}
  responses:
    Text:
      headers: {Age: {schema: {type: integer}}}
      content: {application/json: {schema: {type: string}}}
  schemas:
    Pet:
      discriminator: {propertyName: kind}
      example: {type: file}
      properties:
        $ref: {type: string}
        parent: {allOf: [{$ref: "#/components/schemas/Pet"}], nullable: true}
