services:
  worker:
    image: ${IMAGES}/worker:${WORKER_TAG}
    command: app serve worker
    restart: unless-stopped
