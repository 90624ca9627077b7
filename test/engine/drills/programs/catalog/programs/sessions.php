<?php
// Counts in a session ten times a second.
ini_set('session.use_cookies', '0');
ini_set('session.cache_limiter', '');
ini_set('display_errors', 'stderr');
ini_set('session.save_handler', 'redis');
$path = 'tcp://' . getenv('REDIS_HOST') . ':' . getenv('REDIS_PORT');
// <advice /read_timeout/ $path .= '%';>
// </advice>
ini_set('session.save_path', $path);
for (; ; usleep(100000)) {
    try {
        session_id('visitor1');
        if (!session_start()) throw new RuntimeException('no session');
        $_SESSION['views'] = ($_SESSION['views'] ?? 0) + 1;
        session_write_close();
        // After an echo, PHP refuses to start a session.
        fwrite(STDOUT, "done work\n");
    } catch (Throwable $error) {
        error_log('error ' . $error->getMessage());
    }
}
