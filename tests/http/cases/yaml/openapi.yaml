openapi: '3.0.3'
info:
  title: Misread
  description: |-
    yes: "no"

    - what a reader of YAML could misread
    - # no comment

      ```yaml
      key: |
        value
      ```
  license:
    name: MIT OR Apache-2.0
    url: https://spdx.org/licenses/
  version: '0.1.0'
servers:
  - url: /
security: []
tags:
  - name: Misread
    description: 'null'
paths:
  /word:
    get:
      tags:
        - Misread
      summary: '2024-01-31'
      operationId: get_word
      parameters:
        - name: 'yes'
          in: query
          required: true
          schema:
            $ref: '#/components/schemas/Word'
      responses:
        '200':
          description: OK
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Odd'
        '400':
          $ref: '#/components/responses/BadRequest'
        default:
          $ref: '#/components/responses/Failure'
  /odd:
    post:
      tags:
        - Misread
      summary: 'It''s: "one" and \ ''two'' #three'
      operationId: post_odd
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Odd'
        required: true
      responses:
        '204':
          description: No Content
        '400':
          $ref: '#/components/responses/BadRequest'
        default:
          $ref: '#/components/responses/Failure'
components:
  schemas:
    Word:
      type: string
      enum:
        - 'yes'
        - 'No'
        - '~'
        - '='
        - '<<'
        - '0x1F'
        - '017'
        - '1e3'
        - '190:20:30'
        - '2024-01-31'
        - '.inf'
        - ''
        - ' a '
        - 'a: b'
        - 'a #b'
        - "tab\tline\nend\u2028\x85"
        - '''single'' "double" \'
        - 日本
      description: |-
        Words that are something else for some reader.

        - `yes`: @at
    Odd:
      type: object
      properties:
        'y':
          type: boolean
          description: |-
            Two lines,
            and no more.
        'on':
          anyOf:
            - $ref: '#/components/schemas/Word'
            - type: object
              nullable: true
              enum:
                - null
        '1':
          type: integer
          format: int32
          minimum: 0
          maximum: 255
        '- item':
          type: array
          items:
            type: array
            items:
              $ref: '#/components/schemas/Word'
        '{a}':
          type: array
          items:
            type: integer
            format: int32
            minimum: 0
            maximum: 65535
          minItems: 2
          maxItems: 2
      required:
        - 'y'
        - '1'
        - '- item'
        - '{a}'
      description: Fields whose names are something else.
    Problem:
      type: object
      description: Problem details (RFC 9457)
      properties:
        type:
          type: string
          description: A URI that names the kind of problem
          format: uri-reference
          default: about:blank
        title:
          type: string
          description: The kind of problem in a few words
        status:
          type: integer
          format: int32
          minimum: 100
          maximum: 599
          description: The HTTP status
        detail:
          type: string
          description: A description of this occurrence
        instance:
          type: string
          description: A URI that names this occurrence
          format: uri-reference
        code:
          type: string
          description: The name of the error, when the service declares it
        errors:
          type: array
          items:
            type: object
            properties:
              pointer:
                type: string
                description: The location in the JSON body (RFC 6901)
              parameter:
                type: string
                description: The parameter
              in:
                type: string
                description: The location of the parameter
              rule:
                type: string
                description: The violated rule
              min:
                type: number
                description: The lower bound that the value or its length is below
              max:
                type: number
                description: The upper bound that the value or its length is above
              detail:
                type: string
                description: A description of the error
            required:
              - detail
          description: The errors found in the request
      required:
        - title
        - status
  responses:
    BadRequest:
      description: A parameter or the body is missing or invalid; see `errors`
      content:
        application/problem+json:
          schema:
            $ref: '#/components/schemas/Problem'
    Failure:
      description: Any other failure, as problem details
      content:
        application/problem+json:
          schema:
            $ref: '#/components/schemas/Problem'
