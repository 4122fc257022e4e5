services:
  web: {image: web, env_file: escapes.env, ports: ["80:80"]}
  db: {image: db}
---
services:
  web: {ports: ["443:443"], depends_on: [db]}
  db: {image: "db:2"}
