services:
  server:
    image: ${IMAGES}/gitea:${TAG}
    container_name: gitea
    restart: always
    ports: ["3000:3000"]
    volumes:
      - ./gitea:/data
      - ./app.ini:/etc/gitea/app.ini:ro
