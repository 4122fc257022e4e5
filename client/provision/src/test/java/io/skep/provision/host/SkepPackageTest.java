package io.skep.provision.host;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.ar.ArArchiveEntry;
import org.apache.commons.compress.archivers.ar.ArArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The build and the glibc requirement that are read from a package file. */
final class SkepPackageTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            tar.gz | libc6 (>= 2.38), bash | 2.36      | true
            tar    | bash, libc6 (>= 2.38) | 2.9       | true
            tar.gz | libc6 (>= 2.38), bash | 2.38      | false
            tar.gz | libc6 (>= 2.38), bash | 2.40.9000 | false
            tar.gz | libc6 (>= 2.3.4)      | 2.17      | false
            tar.gz | libc6 (>= 2.38), bash | ``        | false
            tar.gz | bash                  | 2.17      | false
            """)
    void readsADebianPackage(String format, String depends, String installed, boolean tooOld, @TempDir Path directory)
            throws IOException {
        try (var deb = new ArArchiveOutputStream(Files.newOutputStream(directory.resolve("skep-arm64.deb")))) {
            add(deb, "debian-binary", "2.0\n".getBytes(UTF_8));
            add(deb, "control." + format, tar(format, "./control", "Package: skep\nDepends: " + depends + "\n"));
            add(deb, "data." + format, tar(format, "./usr/lib/skep/packed/7/lib", ""));
        }
        SkepPackage file = SkepPackage.find(directory).getFirst();

        assertThat(file.build()).isEqualTo("7");
        assertThat(file.glibcProblem(installed) != null).isEqualTo(tooOld);
    }

    @Test
    void anArchiveDeclaresNoRequirement(@TempDir Path directory) throws IOException {
        Files.write(directory.resolve("skep-x64.tar.gz"), tar("tar.gz", "skep/program/7/lib", ""));
        SkepPackage file = SkepPackage.find(directory).getFirst();

        assertThat(file.build()).isEqualTo("7");
        assertThat(file.glibcProblem("2.17")).isNull();
    }

    private static void add(ArArchiveOutputStream deb, String name, byte[] content) throws IOException {
        deb.putArchiveEntry(new ArArchiveEntry(name, content.length));
        deb.write(content);
        deb.closeArchiveEntry();
    }

    private static byte[] tar(String format, String name, String content) throws IOException {
        var bytes = new ByteArrayOutputStream();
        try (var tar = new TarArchiveOutputStream(format.equals("tar") ? bytes : new GZIPOutputStream(bytes))) {
            var entry = new TarArchiveEntry(name);
            entry.setSize(content.length());
            tar.putArchiveEntry(entry);
            tar.write(content.getBytes(UTF_8));
            tar.closeArchiveEntry();
        }
        return bytes.toByteArray();
    }
}
