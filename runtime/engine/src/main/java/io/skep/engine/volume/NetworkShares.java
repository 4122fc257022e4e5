package io.skep.engine.volume;

import io.skep.common.EngineException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Prepares NFS and CIFS mounts as {@code mount.nfs} and {@code mount.cifs} do. The kernel accepts only IP addresses, so
 * server names are resolved on each mount.
 */
final class NetworkShares {
    private static final Set<String> NFS = Set.of("nfs", "nfs4");
    private static final Set<String> CIFS = Set.of("cifs", "smb3");
    private static final Pattern ADDRESS = Pattern.compile("(addr|ip)=(.*)");

    /** A device is {@code HOST:/PATH}, with an IPv6 address in brackets, or {@code //HOST/SHARE}. */
    private static final Pattern NFS_DEVICE = Pattern.compile("(\\[[^]]+]|[^:/]+):.*");

    private static final Pattern CIFS_DEVICE = Pattern.compile("[/\\\\]{2}([^/\\\\]+).*");

    private NetworkShares() {}

    static boolean isNetworkType(String type) {
        return NFS.contains(type) || CIFS.contains(type);
    }

    /**
     * Returns the options with the server's IP address.
     *
     * @param device supplies the server name if no option does
     * @param options comma-separated
     */
    static List<String> options(String type, String device, String options) throws IOException {
        List<String> all = new ArrayList<>();
        boolean named = false;
        for (String option : options.split(",", -1)) {
            Matcher address = ADDRESS.matcher(option);
            if (address.matches() && !address.group(2).isEmpty()) {
                named = true;
                all.add(address.group(1) + "=" + address(address.group(2)));
            } else {
                all.add(option);
            }
        }
        Matcher server = (NFS.contains(type) ? NFS_DEVICE : CIFS_DEVICE).matcher(device);
        if (!named && server.matches()) {
            all.add("addr=" + address(server.group(1)));
        }
        return all;
    }

    private static String address(String host) throws IOException {
        try {
            return InetAddress.getByName(host).getHostAddress();
        } catch (UnknownHostException e) {
            throw new IOException(
                    "error resolving passed in network volume address: lookup " + host + ": no such host", e);
        }
    }

    /** A system call that may block on a file server. */
    interface Call {
        void run() throws IOException;
    }

    /** Runs a call that may block in the kernel on its own thread, because virtual threads share few carriers. */
    static void runOnPlatformThread(Call call) throws IOException {
        FutureTask<Boolean> task = new FutureTask<>(() -> {
            call.run();
            return true;
        });
        Thread.ofPlatform().name("volume-mount").daemon().start(task);
        try {
            task.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof EngineException refusal) {
                throw refusal;
            }
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while waiting for the file server", e);
        }
    }
}
