services:
  gitea:
    image: gitea
    command: ${GITEA_COMMAND:-web}
    restart: unless-stopped
    ports: ["2222:22"]
    volumes:
      - gitea:/data
      - ./gitea:/etc/gitea
    labels:
      - traefik.enable=true
      - traefik.http.routers.gitea.rule=Host(`git.example.com`)
      - traefik.http.services.gitea.loadbalancer.server.port=3000

  db:
    image: postgres
    command: postgres -c config_file=/etc/postgresql.conf
    restart: unless-stopped
    environment: {POSTGRES_USER: forge, POSTGRES_PASSWORD: example, POSTGRES_DB: forge}
    volumes:
      - db:/var/lib/postgresql/data
      - ./postgresql.conf:/etc/postgresql.conf
    # Only the manager has the images.
    deploy: &manager {placement: {constraints: [node.role == manager]}}

  setup:
    image: postgres
    entrypoint: psql postgresql://forge:example@db/forge
    command: -c "CREATE TABLE IF NOT EXISTS runs (at timestamp); INSERT INTO runs VALUES (now())"
    depends_on: [db]
    deploy: *manager

  traefik:
    image: traefik
    command:
      - --providers.docker
      - --providers.docker.exposedByDefault=false
      - --entryPoints.web.address=:80
      - --global.checkNewVersion=false
    restart: unless-stopped
    ports: ["8083:80"]
    volumes:
      - ${DOCKER_SOCKET}:/var/run/docker.sock
    deploy: *manager

volumes:
  gitea:
  db:
