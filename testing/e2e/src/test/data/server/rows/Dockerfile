FROM base:1
COPY . /
ARG VERSION
RUN echo $VERSION >/version
EXPOSE 80
VOLUME /data
CMD ["/serve"]
