# Names, descriptions and schemas that don't translate directly. The result must still compile.
openapi: 3.1.0
info: {title: Awkward, version: "1", description: "a */ b\rc \u202e \"d\""}
paths:
  /things/{type}/{undeclared}:
    post:
      operationId: new
      deprecated: true
      description: &code |
        Code:

            indented();

        ```
        fenced();
        ```
        - ```rust
          in_a_list();
          ```
        >     quoted();

        <pre>
        ~~~
        </pre>
        ~~~

        ```
        never_closed();
      security: [{}, {key: [], oauth: [write]}, {certificate: []}]
      parameters:
        - {name: type, in: path, schema: {oneOf: [{type: string, maxLength: 9}, {type: integer}]}}
        - {name: type, in: query, description: *code, schema: {type: integer, minimum: 1, default: 0}}
        - {name: self, in: cookie, schema: {type: array}}
        - {name: context, in: header, schema: {type: string, pattern: "^(?!x)"}}
        - {name: not a header, in: header, schema: {type: string}}
        - {name: filter, in: query, style: deepObject, schema: {properties: {age: {type: number}}}}
        - {name: labels, in: query, schema: {type: object}}
        - {$ref: "#/components/parameters/Missing"}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Result"}}
          application/xml: {schema: {$ref: "#/components/schemas/Result"}}
      responses:
        2xx: {description: *code, content: {application/json: {schema: {$ref: "#/components/schemas/Pet"}}}}
        304: {description: "{unchanged}"}
        404: {description: "", headers: {Source: {schema: {type: string}}}, content: {"*/*": {}}}
        999: {description: ""}
    options: {responses: {204: {description: ""}}}
  /same/{a}: {get: {operationId: match, responses: {200: {description: "", content: {application/json: {schema: {type: string}}, image/png: {schema: {format: binary}}}}}}}
  /same/{b}: {get: {operationId: match, responses: {204: {description: ""}}}}
  /socket: {get: {responses: {101: {description: ""}}}}
  /files/{+path}:
    put:
      requestBody:
        content:
          multipart/form-data:
            schema:
              properties:
                files[]: {type: array, items: {type: string, format: binary}}
                cats: {type: array, items: {$ref: "#/components/schemas/Cat"}}
      responses:
        200: {description: "", content: {text/event-stream: {schema: {$ref: "#/components/schemas/Cat"}}}}
components:
  securitySchemes:
    key: {type: apiKey, in: header, name: X-Key}
    oauth: {type: oauth2, flows: {}}
    certificate: {type: mutualTLS}
  schemas:
    Result:
      type: [object, "null"]
      description: *code
      additionalProperties: {type: string, maxLength: 3}
      properties:
        "": {type: "null"}
        "+1": {type: integer, format: int32, maximum: 1e12, default: 99999999999}
        "-1": {type: integer, minimum: 5, maximum: 1}
        "@id": {type: [string, "null"], format: email}
        id: {type: string, pattern: '[\w-.]{x}"\u0041'}
        2fa: {enum: ["<", "<=", "", a-b, a_b, Self, 1, null]}
        名字: {type: number, minimum: 0, example: text}
        parent: {$ref: "#/components/schemas/Result"}
        child: {allOf: [{$ref: "#/components/schemas/Result"}, {required: [id]}]}
        remote: {$ref: "http://127.0.0.1:9/schemas.json#/Remote"}
        loop: {$ref: "#/components/schemas/Loop"}
        endless: {$ref: "#/components/schemas/Endless"}
        tree: {$ref: "#/components/schemas/Tree"}
        pair: {type: array, prefixItems: [{type: string}, {type: integer}], items: false}
        mixed: {items: [{type: string}, {type: integer}]}
        image: {type: string, contentEncoding: base64}
        grid: {type: array, items: {type: array, maxItems: 2, items: {$ref: "#/components/schemas/Cat"}}}
        network: {oneOf: [{type: string, pattern: "^4"}, {type: string, pattern: "^6"}]}
        either: {anyOf: [{properties: {context: {maxLength: 1}}}, {properties: {other: true}}]}
        level: {oneOf: [{const: -1, title: LOW}, {const: 5000000000, title: HIGH}]}
    Loop: {$ref: "#/components/schemas/Loop"}
    Endless: {required: [next], properties: {next: {$ref: "#/components/schemas/Endless"}}}
    Tree: {type: array, items: {$ref: "#/components/schemas/Tree"}}
    Pet:
      required: [kind]
      properties: {kind: {type: string}}
      discriminator: {propertyName: kind, mapping: {dog: PetDog}}
      oneOf: [{$ref: "#/components/schemas/Cat"}, {$ref: "#/components/schemas/PetDog"}]
    Cat: {allOf: [{$ref: "#/components/schemas/Pet"}, {properties: {lives: {type: integer, maximum: 9}}}]}
    PetDog: {allOf: [{$ref: "#/components/schemas/Pet"}, {properties: {friend: {$ref: "#/components/schemas/Pet"}}}]}
