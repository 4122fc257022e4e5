package io.skep.raft;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;

/** The file system operations that Raft storage needs on one directory. Tests substitute a disk that fails. */
interface RaftDisk extends Closeable {
    /** Returns the path of a file for operator messages. */
    String describe(String name);

    List<String> list() throws IOException;

    /** Creates an empty file, truncating any existing one. */
    DiskFile create(String name) throws IOException;

    DiskFile open(String name) throws IOException;

    /** Renames a file atomically, replacing any file with the new name. */
    void rename(String from, String to) throws IOException;

    void delete(String name) throws IOException;

    /** Makes all earlier creations, renames and deletions durable. */
    void syncDirectory() throws IOException;

    @Override
    void close() throws IOException;

    /** An open file. */
    interface DiskFile extends Closeable {
        long size() throws IOException;

        /** Reads until the buffer is full or the file ends; returns the number of bytes. */
        int read(long position, ByteBuffer into) throws IOException;

        /** Appends the whole buffer. */
        void append(ByteBuffer bytes) throws IOException;

        void truncate(long size) throws IOException;

        /** Makes the content and size durable. */
        void sync() throws IOException;

        @Override
        void close() throws IOException;
    }
}
