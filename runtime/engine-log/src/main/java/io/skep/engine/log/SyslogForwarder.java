package io.skep.engine.log;

import com.google.protobuf.ByteString;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.skep.common.EngineException;
import io.skep.common.container.OutputStreamKind;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.LogConfig;
import java.io.IOException;
import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/**
 * Sends the daemon's own log lines to a syslog server in RFC 5424 format.
 *
 * <p>Sending never blocks: up to {@value #BUFFER_BYTES} bytes are buffered for a slow or unreachable server, and
 * further lines are dropped. Thread-safe.
 */
public final class SyslogForwarder implements AutoCloseable {
    private static final long BUFFER_BYTES = 1 << 20;
    private static final long END_SECONDS = 2;
    private static final String FACILITY = "authpriv";

    private final EventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(1, new DefaultThreadFactory("syslog", true), EpollIoHandler.newFactory());
    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
    private final ForwardedLog log;

    /**
     * Creates a forwarder that connects on first use.
     *
     * @param address such as {@code unixgram:///dev/log} or {@code udp://logs.home:514}
     * @param program the syslog tag
     * @throws EngineException INVALID if the address is malformed
     */
    public SyslogForwarder(String address, String hostname, String program) {
        LogServer server = server(address);
        SyslogEncoder messages = new SyslogEncoder(
                SyslogEncoder.Format.RFC5424_MICROS,
                SyslogEncoder.facility(FACILITY),
                server instanceof LogServer.Tls,
                program,
                hostname,
                ZoneId.systemDefault());
        log = new ForwardedLog(
                new NoLog(),
                new ForwardedLog.Destination(_ -> messages, server, BUFFER_BYTES, false),
                each -> new LogConnection(each, loops),
                executor);
        log.containerStarted(ContainerRecord.newBuilder().setName(program).build());
    }

    /**
     * Validates and returns the address.
     *
     * @throws IllegalArgumentException if it is malformed
     */
    public static String validateAddress(String address) {
        try {
            var _ = server(address);
            return address;
        } catch (EngineException e) {
            throw new IllegalArgumentException(
                    "expected an address such as unixgram:///dev/log, udp://HOST:PORT or tcp://HOST:PORT", e);
        }
    }

    private static LogServer server(String address) {
        return LogServer.ofSyslog(
                LogConfig.newBuilder().putConfig("syslog-address", address).build());
    }

    /** Queues a line without blocking. */
    public void send(Instant time, String line) {
        try {
            log.write(List.of(new LogLine(OutputStreamKind.STDOUT, time, ByteString.copyFromUtf8(line))));
        } catch (IOException e) {
            throw new IllegalStateException("unexpected write failure of the no-op log", e);
        }
    }

    /** Waits up to {@value #END_SECONDS} seconds for queued lines to be sent. */
    @Override
    public void close() throws IOException {
        log.close();
        executor.shutdown();
        try {
            if (!executor.awaitTermination(END_SECONDS, TimeUnit.SECONDS)) {
                executor.shutdownNow();
            }
        } catch (InterruptedException e) {
            executor.shutdownNow();
            Thread.currentThread().interrupt();
        }
        var _ = loops.shutdownGracefully(0, END_SECONDS, TimeUnit.SECONDS);
    }
}
