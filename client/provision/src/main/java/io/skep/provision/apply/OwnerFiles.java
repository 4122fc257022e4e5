package io.skep.provision.apply;

import io.skep.apitypes.owner.OwnerFileRoutes;
import io.skep.certs.PrivateFiles;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.JsonText;
import io.skep.provision.inventory.NamedFiles;
import io.skep.provision.plan.LocalState;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/**
 * The files with which a computer administers a cluster. The managers keep a copy in the encrypted cluster state, as
 * compressed JSON.
 *
 * @param files by their paths in the {@link ClusterDirectory}, with one character for each byte
 */
record OwnerFiles(Map<String, String> files) {
    static final String CLUSTER_FILE = "cluster.yaml";
    static final String CA_KEY = "certs/ca-key.pem";

    private static final int BYTES_MAX = 16 << 20;

    /** Backups depend on these, so neither copy is dropped for the lack of the other. */
    private static final List<String> BACKUP_SECRETS =
            List.of(ClusterDirectory.REPOSITORY_PASSWORD, ClusterDirectory.BACKUP_KEY);

    /** Leaves out other users' keys, and keeps a response from naming a path outside the directory. */
    private static final Pattern NAME = Pattern.compile("cluster\\.yaml|files/[0-9a-f]{64}|certs/(ca|ca-key"
            + "|machines/\\w[\\w.-]*/(ca|server-cert|server-key)|clients/" + ClusterCertificates.OWNER
            + "/(ca|cert|key))\\.pem");

    /** Reads this computer's files. The key of a CA outside the cluster's directory is left out. */
    static OwnerFiles collect(Path clusterFile, ClusterDirectory directory, Path certificates) throws IOException {
        Map<String, Path> paths = new TreeMap<>(Map.of(CLUSTER_FILE, clusterFile));
        BACKUP_SECRETS.forEach(name -> paths.put(name, directory.path().resolve(name)));
        NamedFiles.of(clusterFile, directory.namedFiles()).forEach((name, file) -> paths.put("files/" + name, file));
        Path root = certificates.toRealPath();
        try (Stream<Path> found = Files.walk(root, 3)) {
            found.forEach(file ->
                    paths.put("certs/" + root.relativize(file).toString().replace('\\', '/'), file));
        }
        if (!certificates.equals(directory.certificates())) {
            paths.remove(CA_KEY);
        }
        Map<String, String> files = new TreeMap<>();
        for (Map.Entry<String, Path> file : paths.entrySet()) {
            if (isKnown(file.getKey()) && Files.exists(file.getValue())) {
                files.put(file.getKey(), Files.readString(file.getValue(), StandardCharsets.ISO_8859_1));
            }
        }
        return new OwnerFiles(files);
    }

    private static boolean isKnown(String name) {
        return BACKUP_SECRETS.contains(name) || NAME.matcher(name).matches();
    }

    /** Returns the cluster's copy, which is empty if there is none. */
    static OwnerFiles fetch(ApiClient manager) throws IOException {
        return parse(manager.call(OwnerFileRoutes.READ.at()).data().toByteArray());
    }

    static OwnerFiles parse(byte[] data) throws IOException {
        if (data.length == 0) {
            return new OwnerFiles(Map.of());
        }
        try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(data))) {
            return new OwnerFiles(JsonView.read(in.readNBytes(BYTES_MAX)).texts());
        }
    }

    /** Updates the cluster's copy. Returns whether it is the first. */
    boolean store(ApiClient manager) throws IOException {
        Map<String, String> stored = fetch(manager).files();
        Map<String, String> merged = new TreeMap<>(stored);
        merged.keySet().retainAll(BACKUP_SECRETS);
        merged.putAll(files);
        if (!merged.equals(stored)) {
            ByteArrayOutputStream data = new ByteArrayOutputStream();
            try (OutputStream out = new GZIPOutputStream(data)) {
                out.write(JsonText.compact(merged).getBytes(StandardCharsets.UTF_8));
            }
            manager.upload(OwnerFileRoutes.STORE.at().uri(), data.toByteArray());
        }
        return stored.isEmpty();
    }

    byte[] content(String name) {
        return files.getOrDefault(name, "").getBytes(StandardCharsets.ISO_8859_1);
    }

    /** Writes the files into a directory, unless it has another CA. */
    void writeTo(ClusterDirectory directory) throws IOException {
        if (Files.exists(directory.certificates().resolve("ca.pem"))
                && ClusterCertificates.trustOf(directory.certificates(), files.getOrDefault("certs/ca.pem", ""))
                        != LocalState.ClientTrust.CLUSTER_CA) {
            throw new IOException(directory.path()
                    + " has the CA of another cluster with the same name; move that directory away, and connect again");
        }
        for (String name :
                files.keySet().stream().filter(OwnerFiles::isKnown).sorted().toList()) {
            Path file = directory.path().resolve(name);
            // The CA's key never changes, but this computer's copy may have a passphrase.
            if (Files.notExists(file) || !(BACKUP_SECRETS.contains(name) || name.equals(CA_KEY))) {
                PrivateFiles.createDirectory(file.resolveSibling(""));
                PrivateFiles.write(file, content(name), PrivateFiles.Readers.OWNER);
            }
        }
    }
}
