services:
  traefik:
    image: traefik
    container_name: traefik
    command:
      - traefik
      - --providers.docker.exposedByDefault=false
      - --providers.docker.network=proxy
      - --entryPoints.web.address=:80
      - --global.checkNewVersion=false
    restart: unless-stopped
    ports: ["8000:80"]
    networks: [proxy]
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro

networks:
  proxy: {external: true}
