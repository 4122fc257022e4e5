package io.skep.operations.usage;

import io.skep.linux.AtomicFiles;
import io.skep.wire.UsageBlock;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/**
 * The usage of one day in UTC: a file of blocks, each after its length and its CRC32C.
 *
 * @param number orders the files by their creation, whatever the clock said
 */
public record UsageFile(Path directory, long number, long epochDay) {
    public static final int DAY_SECONDS = 86_400;

    private static final Pattern NAME = Pattern.compile("([0-9]{1,15})-(-?[0-9]{1,12})");
    private static final int HEADER_BYTES = 8;
    private static final int BLOCK_BYTES_MAX = 4 << 20;

    /** Returns the files of a directory, oldest first. */
    static List<UsageFile> list(Path directory) throws IOException {
        try (Stream<Path> paths = Files.list(directory)) {
            return paths.map(path -> NAME.matcher(String.valueOf(path.getFileName())))
                    .filter(Matcher::matches)
                    .map(name -> new UsageFile(directory, Long.parseLong(name.group(1)), Long.parseLong(name.group(2))))
                    .sorted(Comparator.comparingLong(UsageFile::number))
                    .toList();
        } catch (NoSuchFileException _) {
            return List.of();
        }
    }

    Path path() {
        return directory.resolve(number + "-" + epochDay);
    }

    long startEpochSecond() {
        return epochDay * DAY_SECONDS;
    }

    /** Reads the blocks before an offset and before the first damaged one, and returns where they end. */
    long read(long endOffset, Consumer<UsageBlock> blocks) throws IOException {
        long offset = 0;
        try (DataInputStream in = new DataInputStream(new BufferedInputStream(Files.newInputStream(path())))) {
            while (offset < endOffset) {
                int length = in.readInt();
                int checksum = in.readInt();
                if (length <= 0 || length > BLOCK_BYTES_MAX) {
                    break;
                }
                byte[] content = in.readNBytes(length);
                if (content.length < length || checksum(content) != checksum) {
                    break;
                }
                blocks.accept(UsageBlock.parseFrom(content));
                offset += HEADER_BYTES + length;
            }
        } catch (EOFException | NoSuchFileException _) {
            // There are no more blocks.
        }
        return offset;
    }

    /** Writes a block in place of everything from an offset on, and returns where it ends. */
    long write(long offset, UsageBlock block) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(path().toFile(), "rw")) {
            if (file.length() > offset) {
                file.setLength(offset);
            }
            file.seek(file.length());
            file.write(frame(block));
            return file.length();
        }
    }

    /** Replaces the content atomically with one block of longer steps. */
    void compact(int stepSeconds) throws IOException {
        UsageGrid day = new UsageGrid(startEpochSecond(), stepSeconds, DAY_SECONDS / stepSeconds);
        var _ = read(Long.MAX_VALUE, block -> day.addAll(block, _ -> true));
        AtomicFiles.write(path(), frame(day.toBlock()));
    }

    private static byte[] frame(UsageBlock block) {
        byte[] content = block.toByteArray();
        return ByteBuffer.allocate(HEADER_BYTES + content.length)
                .putInt(content.length)
                .putInt(checksum(content))
                .put(content)
                .array();
    }

    private static int checksum(byte[] content) {
        CRC32C crc = new CRC32C();
        crc.update(content);
        return (int) crc.getValue();
    }
}
