FROM localhost/programs:1
ARG STACK
# The path gives each stack a layer that no other node has.
COPY album.py /${STACK}/
WORKDIR /${STACK}
STOPSIGNAL SIGINT
CMD ["python3", "album.py"]
