version: "3.8"

services:
  db:
    image: ${REGISTRY}/mariadb:latest
    command: --transaction-isolation=READ-COMMITTED --innodb-log-file-size=16M
    restart: always
    volumes:
      - db_data:/var/lib/mysql
    environment:
      - MARIADB_DATABASE=wordpress
      - MARIADB_USER=wordpress
      - MARIADB_PASSWORD_FILE=/run/secrets/db_password
    secrets:
      - db_password
    expose:
      - 3306

  wordpress:
    image: ${REGISTRY}/wordpress:latest
    restart: always
    depends_on:
      - db
    ports:
      - ${HTTP_PORT:-8081}:80
    volumes:
      - ./uploads.ini:/etc/php/8.4/apache2/conf.d/uploads.ini
      - /var/www/html
      - ./mu-plugins:/var/www/html/wp-content/mu-plugins
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_NAME: wordpress
      WORDPRESS_DB_USER: wordpress
      WORDPRESS_DB_PASSWORD_FILE: /run/secrets/db_password
    secrets:
      - db_password

secrets:
  db_password:
    file: ./db_password.txt

volumes:
  db_data:
