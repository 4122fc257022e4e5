/** Plans and runs the moves that even out tasks, and previews drains. */
@NullMarked
package io.skep.control.balance;

import org.jspecify.annotations.NullMarked;
