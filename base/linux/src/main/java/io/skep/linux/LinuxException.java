package io.skep.linux;

import java.io.IOException;
import java.util.Set;

/** A failed system call, with its errno. */
public final class LinuxException extends IOException {
    public static final int EPERM = 1;
    public static final int ENOENT = 2;
    public static final int ESRCH = 3;
    static final int EINTR = 4;
    private static final int EIO = 5;

    /** A FIFO that is opened for writing has no reader. */
    public static final int ENXIO = 6;

    static final int EAGAIN = 11;
    public static final int EACCES = 13;
    public static final int EBUSY = 16;
    public static final int EEXIST = 17;

    /** Path resolution would escape the directory that it is confined to. */
    public static final int EXDEV = 18;

    public static final int ENODEV = 19;
    public static final int ENOTDIR = 20;
    static final int EISDIR = 21;
    public static final int EINVAL = 22;
    static final int EPIPE = 32;
    public static final int ELOOP = 40;
    static final int ENODATA = 61;
    public static final int EPROTONOSUPPORT = 93;
    public static final int ESOCKTNOSUPPORT = 94;
    public static final int EOPNOTSUPP = 95;
    public static final int EAFNOSUPPORT = 97;
    public static final int EADDRINUSE = 98;
    public static final int EADDRNOTAVAIL = 99;
    public static final int ENOBUFS = 105;
    public static final int ENOTCONN = 107;
    private static final int ETIMEDOUT = 110;
    private static final int EHOSTDOWN = 112;
    private static final int EHOSTUNREACH = 113;
    private static final int ESTALE = 116;

    private final int number;

    /** @param operation the operation that failed */
    public LinuxException(String operation, int number) {
        super(operation + ": " + describe(number));
        this.number = number;
    }

    public int errno() {
        return number;
    }

    /** Returns whether the disk, server or FUSE process behind a file system has failed. */
    public boolean isFileSystemFailure() {
        return Set.of(EIO, ENXIO, ENODEV, ENOTCONN, ETIMEDOUT, EHOSTDOWN, EHOSTUNREACH, ESTALE)
                .contains(number);
    }

    /** Returns the error without its operation. */
    public String description() {
        return describe(number);
    }

    private static String describe(int number) {
        return switch (number) {
            case EPERM -> "operation not permitted";
            case ENOENT -> "no such file or directory";
            case ESRCH -> "no such process";
            case EIO -> "input/output error";
            case ENXIO -> "no such device or address";
            case EACCES -> "permission denied";
            case EBUSY -> "device or resource busy";
            case EEXIST -> "file exists";
            case EXDEV -> "invalid cross-device link";
            case ENODEV -> "no such device";
            case ENOTDIR -> "not a directory";
            case EINVAL -> "invalid argument";
            case 28 -> "no space left on device";
            case 30 -> "read-only file system";
            case ELOOP -> "too many levels of symbolic links";
            case EPROTONOSUPPORT -> "protocol not supported";
            case ESOCKTNOSUPPORT -> "socket type not supported";
            case EOPNOTSUPP -> "operation not supported";
            case EAFNOSUPPORT -> "address family not supported";
            case EADDRINUSE -> "address already in use";
            case EADDRNOTAVAIL -> "cannot assign requested address";
            case 101 -> "network is unreachable";
            case ENOTCONN -> "transport endpoint is not connected";
            case ETIMEDOUT -> "connection timed out";
            case 111 -> "connection refused";
            case EHOSTDOWN -> "host is down";
            case EHOSTUNREACH -> "no route to host";
            case ESTALE -> "stale file handle";
            default -> "errno " + number;
        };
    }
}
