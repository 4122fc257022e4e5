services:
  web:
    image: rows:1
    restart: unless-stopped
    ports: ["8006:80"]
    volumes:
      - data:/data

volumes:
  data:
