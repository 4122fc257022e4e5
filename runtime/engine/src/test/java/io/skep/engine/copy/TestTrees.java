package io.skep.engine.copy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;

/** Creates, changes and lists trees with programs that share no code with the copies. */
public final class TestTrees {
    static final String LISTING = """
            find . -printf '%p %y %m %U:%G %T@ %n %l\\n' | sort
            find . -type f -print0 | sort -z | xargs -0r sha256sum
            find . -type b,c -print0 | sort -z | xargs -0r stat -c '%n %t:%T'
            find . -print0 | sort -z | xargs -0 getfattr -hd -m - -e hex
            find . ! -type d -links +1 -printf '%p %i\\n' | sort | awk '!($NF in n) { n[$NF] = NR } { $NF = n[$NF]; print }'
            """;

    static final String ALL_METADATA = """
            mkdir -p a/b empty 'a b' a.x; echo text > a/file; : > a/empty
            chown 70:4000000000 a/file; chmod 6755 a/file; chown 999:999 .; chmod 1750 .
            setfattr -n security.capability -v 0x0100000200040000000000000000000000000000 a/file
            setfattr -n user.note -v 0x00ff a/file; setfattr -n user.empty a; setfattr -n trusted.x -v y .
            echo old > a/before-acl; setfacl -d -m u:5:rwx a; setfacl -m g:6:r a/empty; echo new > a/after-acl
            ln a/file a/b/link; ln a/file z; ln -s /etc/passwd absolute; ln -s $'\\xff/..' dangling
            ln -P absolute a/b/linked-symlink; chown -h 7:8 dangling; setfattr -h -n trusted.s -v t dangling
            mkfifo fifo; mknod null c 1 3; mknod big b 300 70000
            mkdir $'caf\\xe9'; echo 1 > $'caf\\xe9/\\xff\\xfe'; echo 2 > $'new\\nline'; echo 3 > 'ü😀'
            head -c 300000 /dev/urandom > random; head -c 1048576 /dev/zero > zeros
            truncate -s 40M sparse; echo middle | dd of=sparse bs=1 seek=20000000 conv=notrunc status=none
            touch -h -d '1969-07-20 20:17:40.123456789' dangling a/b; touch -d '2100-01-01' random
            touch -a -d '2001-02-03 04:05:06.5' random a
            """;

    private TestTrees() {}

    /**
     * Mounts a new, small ext4 or XFS file system. XFS has reflinks. Reading a file there does not make it look
     * changed.
     */
    public static AutoCloseable mount(String type, Path directory) throws IOException, InterruptedException {
        assumeTrue(
                shell(directory, "modprobe -q " + type + " || true; cat /proc/filesystems")
                        .contains("\t" + type + "\n"),
                "the kernel lacks " + type);
        shell(
                directory,
                "truncate -s 300M image; /sbin/mkfs." + type + " -q image; mount -o loop,noatime image \"$PWD\"");
        return () -> shell(directory.getRoot(), "umount '" + directory + "'");
    }

    static String randomChanges(Random random, int count) {
        List<String> changes = List.of(
                "rm -rf A",
                "rm -rf A; mkdir -p A",
                "mkdir -p A",
                "rm -rf A; ln -s nowhere A",
                "rm -rf A; mkfifo A",
                "rm -rf A; head -c N /dev/urandom > A",
                "[ -f A ] && truncate -s N A",
                "[ -f A ] && echo N >> A",
                "[ -f A ] && dd if=/dev/zero of=A bs=N count=1 conv=notrunc",
                "[ -f A ] && fallocate -p -l N A",
                "ln -PfT A B",
                "ln -PfT A B",
                "mv -T A B",
                "chown -h N A",
                "setfattr -h -n trusted.n -v N A",
                "setfattr -h -x trusted.n A",
                "[ -d A ] && setfacl -d -m u:N:r A");
        List<String> paths = List.of("a", "b", "a.b", "a/a", "a/b", "b/a", "a/a/a", "c");
        StringBuilder script = new StringBuilder("set +e; exec 2>/dev/null\n");
        for (int i = 0; i < count; i++) {
            script.append(changes.get(random.nextInt(changes.size()))
                            .replace("A", paths.get(random.nextInt(paths.size())))
                            .replace("B", paths.get(random.nextInt(paths.size())))
                            .replace("N", Integer.toString(1 + random.nextInt(400_000))))
                    .append('\n');
        }
        return script + "true";
    }

    public static String shell(Path in, String script) throws IOException, InterruptedException {
        ProcessBuilder builder = new ProcessBuilder("bash", "-e", "-o", "pipefail")
                .directory(in.toFile())
                .redirectErrorStream(true);
        builder.environment().put("LC_ALL", "C");
        Process process = builder.start();
        try (var input = process.getOutputStream()) {
            input.write(script.getBytes(UTF_8));
        }
        String output = new String(process.getInputStream().readAllBytes(), ISO_8859_1);
        assertThat(process.waitFor()).as(output).isZero();
        return output;
    }
}
