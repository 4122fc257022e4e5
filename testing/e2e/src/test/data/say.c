/* The whole system of the containers in stored data: tells its arguments, @FILE stands for what is in the file.
   "wait" as the last one: stays until it is killed; "fail": ends with status 7. "listen" opens TCP port 80. */
static long call(long number, long a, long b, long c) {
  long answer;
  __asm__ volatile("syscall" : "=a"(answer) : "a"(number), "D"(a), "S"(b), "d"(c) : "rcx", "r11", "memory");
  return answer;
}

static int is(const char *a, const char *b) {
  while (*a && *a == *b) a++, b++;
  return *a == *b;
}

__attribute__((used)) static void run(long *stack) {
  char **arguments = (char **)stack + 2, buffer[4096];
  for (; *arguments; arguments++) {
    char *text = *arguments;
    long length = 0;
    if (is(text, "wait")) for (;;) call(34, 0, 0, 0);
    if (is(text, "fail")) call(60, 7, 0, 0);
    if (is(text, "listen")) {
      static const char any_address[16] = {2, 0, 0, 80};
      long socket = call(41, 2, 1, 0);
      call(49, socket, (long)any_address, sizeof any_address);
      call(50, socket, 4096, 0);
    }
    if (*text == '@') {
      long file = call(2, (long)(text + 1), 0, 0);
      length = call(0, file, (long)buffer, sizeof buffer);
      text = buffer;
    } else {
      while (text[length]) length++;
    }
    call(1, 1, (long)text, length);
    call(1, 1, (long)"\n", 1);
  }
  call(60, 0, 0, 0);
}

__asm__(".globl _start\n_start: mov %rsp, %rdi\nand $-16, %rsp\ncall run");
