services:
  web:
    build: .
    restart: unless-stopped
    ports: ["8002:80"]
    networks: [proxy]
    volumes:
      - ./data:/data
    labels:
      - traefik.enable=true
      - traefik.http.routers.notes.rule=Host(`notes.test`)

networks:
  proxy: {external: true}
