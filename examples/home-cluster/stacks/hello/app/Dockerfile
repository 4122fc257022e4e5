FROM busybox:1.37
ARG TARGETPLATFORM
COPY index.html /www/
# Runs once for each platform, on a node of that platform.
RUN echo "<p>Built for $TARGETPLATFORM.</p>" >>/www/index.html
USER 65534
CMD ["httpd", "-f", "-p", "8080", "-h", "/www"]
