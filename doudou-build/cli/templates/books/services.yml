    services:
      database: # the server of DB_TEST_URL in .env
        image: @image@
        env:
          @open@: "@value@"
        ports: ["@port@:@port@"]
        options: --health-cmd "@probe@" --health-interval 2s --health-retries 60
