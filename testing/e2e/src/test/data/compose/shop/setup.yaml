services:
  web:
    depends_on:
      setup: {condition: service_completed_successfully}
  setup:
    image: ${IMAGES}/app:${WEB_TAG}
    command: app setup
    volumes: ["web:/data"]
