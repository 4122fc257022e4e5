services:
  web:
    image: ${IMAGES}/app:${TAG}
    command: app serve web
    restart: unless-stopped
    ports: ["8080:80"]
    volumes: ["data:/data"]
    healthcheck: {test: [CMD, app, healthy], interval: 1s, disable: "${UNCHECKED}"}
volumes:
  data:
