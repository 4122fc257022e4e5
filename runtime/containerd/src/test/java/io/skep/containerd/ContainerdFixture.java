package io.skep.containerd;

import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollIoHandler;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A real containerd in a temporary directory, with a client connected to it. */
public final class ContainerdFixture implements AutoCloseable {
    public final Path directory;
    public final ContainerdProcess process;
    public final EventLoopGroup loops = new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
    public final Containerd containerd;

    public ContainerdFixture() throws IOException {
        this(createTempDirectory());
    }

    /** Avoids JUnit's temporary directory: /tmp may be an overlayfs, which cannot back another overlay. */
    public static Path createTempDirectory() throws IOException {
        return Files.createTempDirectory(Path.of("/var/tmp"), "skep-engine-test");
    }

    /** Takes ownership of the directory, and deletes it on close. */
    public ContainerdFixture(Path directory) throws IOException {
        this(directory, "containerd");
    }

    /** Starts containerd through another command. */
    ContainerdFixture(Path directory, String command) throws IOException {
        this.directory = directory;
        process = new ContainerdProcess(command, directory.resolve("data"), directory.resolve("run"));
        containerd = new Containerd(process, "skep-test", loops);
        containerd
                .version()
                .withWaitForReady()
                .withDeadlineAfter(java.time.Duration.ofSeconds(60))
                .version(com.google.protobuf.Empty.getDefaultInstance());
    }

    @Override
    public void close() throws IOException {
        containerd.close();
        process.close();
        loops.shutdownGracefully(0, 1, java.util.concurrent.TimeUnit.SECONDS).syncUninterruptibly();
        AtomicFiles.deleteTree(directory);
    }
}
