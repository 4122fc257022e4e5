package io.skep.engine.copy;

import io.skep.engine.record.TreeChange;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.Channels;
import java.nio.file.Path;

/** Holds the changes that are captured during a pause in a temporary file, so that it does not wait for the network. */
final class ChangeSpool implements TreeScanner.Changes, Closeable {
    /** Signals that there are too many changes for a short pause. */
    static final class OverflowException extends IOException {
        private static final long serialVersionUID = 1L;
    }

    private final SpaceGuard space;
    private final RandomAccessFile file;
    private final RecordOutput records;
    private final long bytesMax;

    ChangeSpool(Path scratch, long bytesMax) throws IOException {
        this.space = new SpaceGuard(scratch, "free up space in " + scratch);
        this.file = ScratchFiles.create(scratch);
        this.records = new RecordOutput(Channels.newOutputStream(file.getChannel()));
        this.bytesMax = bytesMax;
    }

    @Override
    public void accept(TreeChange change) throws IOException {
        if (position() > bytesMax) {
            throw new OverflowException();
        }
        space.beforeWrite(change.getSerializedSize());
        records.write(change);
    }

    long position() {
        return records.writtenBytes();
    }

    void send(long from, long to, RecordOutput out) throws IOException {
        records.flush();
        RecordInput.of(file.getChannel(), from, to).transfer(to - from, out);
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
