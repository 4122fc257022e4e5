package io.skep.image;

import io.skep.common.image.RegistrySettings;
import io.skep.containerd.ContentStore;
import io.skep.containerd.Lease;
import io.skep.image.distribution.RegistryException;
import io.skep.image.distribution.Repository;
import io.skep.image.oci.ContentDescriptor;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Downloads blobs into containerd's content store.
 *
 * <p>Each blob is downloaded once, however many pulls need it concurrently. containerd keeps a partial download under
 * the blob's name, and the next attempt requests only the remainder, even after a daemon crash. If a resumed download
 * has the wrong digest, it is restarted once from the beginning, because the partial data may have been corrupt.
 */
final class BlobDownloader {
    private static final Duration BACKOFF_MAX = Duration.ofSeconds(30);

    private final ContentStore contents;
    private final RegistrySettings settings;
    private final Map<String, CountDownLatch> inFlight = new ConcurrentHashMap<>();

    BlobDownloader(ContentStore contents, RegistrySettings settings) {
        this.contents = contents;
        this.settings = settings;
    }

    /** A download stream that reports progress and records whether the source failed. */
    private static final class DownloadStream extends InputStream {
        private final InputStream in;
        private final long size;
        private final LongConsumer progress;
        private long at;
        private @Nullable IOException failure;

        DownloadStream(InputStream in, long offset, long size, LongConsumer progress) {
            this.in = in;
            this.at = offset;
            this.size = size;
            this.progress = progress;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            if (at >= size) {
                return -1;
            }
            int count;
            try {
                count = in.read(bytes, offset, (int) Math.min(length, size - at));
                if (count < 0) {
                    throw new EOFException("unexpected EOF");
                }
            } catch (IOException e) {
                failure = new IOException(
                        "download interrupted after " + at + " of " + size + " bytes: " + e.getMessage(), e);
                throw failure;
            }
            at += count;
            progress.accept(at);
            return count;
        }
    }

    /**
     * Downloads a blob unless it is already stored.
     *
     * @param labels stored with the blob, such as its references to other blobs
     * @param progress receives the number of bytes downloaded so far
     * @return true if it was downloaded, false if it already existed
     */
    boolean fetch(
            BlobSource from,
            ContentDescriptor content,
            Map<String, String> labels,
            Lease lease,
            LongConsumer progress,
            Consumer<String> retrying)
            throws IOException, InterruptedException {
        while (true) {
            if (retainIfPresent(content, lease)) {
                return false;
            }
            CountDownLatch mine = new CountDownLatch(1);
            CountDownLatch other = inFlight.putIfAbsent(content.digest(), mine);
            if (other != null) {
                other.await();
                continue;
            }
            try {
                if (retainIfPresent(content, lease)) {
                    return false;
                }
                downloadWithRetries(from, content, labels, lease, progress, retrying);
                return true;
            } finally {
                inFlight.remove(content.digest(), mine);
                mine.countDown();
            }
        }
    }

    /** Returns Docker's progress message for a retry. */
    static String retryMessage(Duration pause) {
        return "Retrying in " + Math.max(1, pause.toSeconds()) + " second" + (pause.toSeconds() > 1 ? "s" : "");
    }

    private boolean retainIfPresent(ContentDescriptor content, Lease lease) {
        if (!contents.has(content.digest())) {
            return false;
        }
        lease.addContent(content.digest());
        return contents.has(content.digest());
    }

    private void downloadWithRetries(
            BlobSource from,
            ContentDescriptor content,
            Map<String, String> labels,
            Lease lease,
            LongConsumer progress,
            Consumer<String> retrying)
            throws IOException, InterruptedException {
        String upload = "skep-" + content.digest();
        Duration pause = settings.retryDelay();
        boolean restarted = false;
        for (int attempt = 1; ; attempt++) {
            long offset = contents.uploadedBytes(upload);
            if (offset > content.size()) {
                contents.abort(upload);
                offset = 0;
            }
            DownloadStream incoming = null;
            try (Repository.Download download = offset == content.size() && offset > 0
                    ? new Repository.Download(InputStream.nullInputStream(), offset)
                    : from.download(content.digest(), offset)) {
                if (download.offset() != offset) {
                    contents.abort(upload);
                }
                incoming = new DownloadStream(download.in(), download.offset(), content.size(), progress);
                contents.write(
                        upload,
                        content.digest(),
                        download.offset(),
                        content.size(),
                        incoming,
                        labels,
                        lease.interceptor());
                return;
            } catch (RegistryException e) {
                // The registry client has already retried.
                throw e;
            } catch (IOException e) {
                if (Thread.interrupted()) {
                    InterruptedException interrupted = new InterruptedException();
                    interrupted.initCause(e);
                    throw interrupted;
                }
                String text = String.valueOf(e.getMessage());
                boolean wrong = incoming != null && incoming.failure == null && text.contains("unexpected commit");
                boolean passing = (incoming != null && incoming.failure != null) || text.contains("locked for");
                boolean otherPlace = wrong && from.onDigestMismatch(content.digest());
                if (wrong && (offset > 0 || otherPlace) && !restarted) {
                    restarted = true;
                    contents.abort(upload);
                    continue;
                }
                if (wrong) {
                    throw new IOException("filesystem layer verification failed for digest " + content.digest(), e);
                }
                if (!passing || attempt >= settings.attemptsMax()) {
                    throw e;
                }
                retrying.accept(retryMessage(pause));
            }
            Thread.sleep(pause);
            Duration twice = pause.multipliedBy(2);
            pause = twice.compareTo(BACKOFF_MAX) < 0 ? twice : BACKOFF_MAX;
        }
    }
}
