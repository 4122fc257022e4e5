services:
  web:
    image: rows:1
    restart: unless-stopped
    ports: ["8005:80"]
    volumes:
      - data:/data

volumes:
  data:
