services:
  web:
    image: ${IMAGES}/app:${WEB_TAG}
    command: app web
    restart: unless-stopped
    environment: {SETTING: "${WEB_SETTING}-${SHARED_SETTING}"}
    ports: ["8080:80"]
    volumes:
      - web:/data
      - ./files:/files
      - ./app.conf:/etc/app.conf:ro
  db:
    image: ${IMAGES}/db:${DB_TAG}
    command: app serve db
    container_name: ${PROJECT}_database
    restart: always
    environment: {SETTING: "${SHARED_SETTING}"}
    volumes: ["db:/data"]
  tool:
    image: ${IMAGES}/db:1
    command: app settings
    profiles: [tools]
    depends_on: [db]
volumes:
  web:
  db:
