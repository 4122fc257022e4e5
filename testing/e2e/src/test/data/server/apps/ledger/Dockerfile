FROM postgres
COPY --from=rows:1 /www /www
COPY rows /www/cgi-bin/
RUN echo built >/version
CMD ["httpd", "-f", "-h", "/www"]
