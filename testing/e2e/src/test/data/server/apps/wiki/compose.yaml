services:
  web:
    image: rows:latest
    restart: unless-stopped
    environment:
      GREETING: ${GREETING:-default}
    ports: ["8004:80"]
