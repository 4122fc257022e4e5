services:
  web:
    image: ${REGISTRY}/nginx:latest
    container_name: site
    restart: unless-stopped
    ports:
      - "8080:80"
      - "127.0.0.1:9113:9113"
    volumes:
      - ./nginx/conf.d:/etc/nginx/conf.d:ro
      - ./nginx/prepare.sh:/docker-entrypoint.d/40-prepare.sh:ro
      - ./html:/usr/share/nginx/html:ro
      - ./data:/data
    healthcheck:
      test: ["CMD", "curl", "-fs", "http://web/"]
      interval: 1s
      retries: 30

  exporter:
    image: ${REGISTRY}/nginx:latest
    restart: unless-stopped
    network_mode: service:web
    depends_on:
      - web
    volumes:
      - ./exporter.conf:/etc/nginx/conf.d/default.conf:ro
