package io.skep.engine.log;

import java.io.IOException;
import java.io.InputStream;
import java.util.zip.GZIPInputStream;

/** A part of a json-file log that consists of whole entries, and can be read repeatedly. */
@FunctionalInterface
interface LogSegment {
    InputStream open() throws IOException;

    /** Decompresses a stream, and closes it if it has no gzip header. */
    static InputStream gunzip(InputStream in) throws IOException {
        try {
            return new GZIPInputStream(in, 8 << 10);
        } catch (IOException e) {
            in.close();
            throw e;
        }
    }
}
