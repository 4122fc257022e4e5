// Preloaded into User-Mode Linux 6.1. When its network driver has no memory for a packet, it reads that into a buffer that it
// has never allocated, and after the error it stops the interface for good. This provides the buffer, so only the packet is lost.
#include <stddef.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

ssize_t readv(int file, const struct iovec *parts, int count) {
    static char dropped[1 << 16];
    const struct iovec replacement = {dropped, sizeof dropped};
    return syscall(SYS_readv, file, count == 1 && parts->iov_base == NULL ? &replacement : parts, count);
}
