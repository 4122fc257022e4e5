services:
  web:
    image: rows:1
    restart: always
    ports: ["8003:80"]
    volumes:
      - library:/data

volumes:
  library: {external: true}
