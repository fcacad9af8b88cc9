<?php
// One worker of Laravel's queue or tagged cache, with phpredis. README.md describes its environment.
error_reporting(E_ALL & ~E_DEPRECATED);
require_once '/usr/share/php/Illuminate/autoload.php';

use Illuminate\{Cache, Container\Container, Contracts, Events, Queue, Redis\RedisManager};

define('WORKER', (int) getenv('WORKER'));
define('SERIES', (int) getenv('SERIES'));
define('JOURNAL', fopen(getenv('JOURNAL'), 'a'));
const JOBS_PER_FLUSH = 10;

function fail(string $message): never
{
    fwrite(STDERR, "$message\n");
    exit(1);
}

// Appends a job to the journal, and returns whether its series goes on.
function record(int $series, int $step): bool
{
    // phpredis throws no exception for an error that begins with ERR.
    if ($error = Container::getInstance()['redis']->connection()->client()->getLastError()) {
        fail($error);
    }
    $isLast = file_exists(getenv('END_FILE'));
    fprintf(JOURNAL, "%d %d %d %d\n", WORKER, $series, $step, $isLast);
    return !$isLast;
}

class Job
{
    public function fire(Contracts\Queue\Job $job, array $data): void
    {
        [$series, $step] = $data;
        if (record($series, $step)) {
            Queue\Capsule\Manager::push(self::class, [$series, $step + 1]);
        }
        $job->delete();
    }
}

class FailingHandler implements Contracts\Debug\ExceptionHandler
{
    public function report(Throwable $e) { fail($e); }
    public function shouldReport(Throwable $e) { return true; }
    public function render($request, Throwable $e) { fail($e); }
    public function renderForConsole($output, Throwable $e) { fail($e); }
}

// This is the loop of `artisan queue:work`, with the queue settings of a new application.
function runQueue(Container $app): void
{
    $queues = new Queue\Capsule\Manager($app);
    $queues->addConnection(['driver' => 'redis', 'queue' => 'default', 'retry_after' => 90]);
    $queues->setAsGlobal();
    for ($index = 0; $index < SERIES; ++$index) {
        $queues->push(Job::class, [WORKER * SERIES + $index, 0]);
    }
    if (getenv('ONLY_ENQUEUE')) {
        return;
    }
    $worker = new Queue\Worker($queues->getQueueManager(), new Events\Dispatcher(), new FailingHandler(), fn() => false);
    fail('the worker stopped with status ' . $worker->daemon('default', 'default', new Queue\WorkerOptions()));
}

function runTags(Container $app): void
{
    $cache = new Cache\Repository(new Cache\RedisStore($app['redis'], 'laravel_cache'));
    $ownTag = 'author:' . WORKER;
    $step = 0;
    do {
        $value = str_pad("post $step", 100);
        $cache->tags(['posts', $ownTag])->put("post:$step", $value, 300);
        if ($cache->tags(['posts', $ownTag])->get("post:$step") !== $value) {
            fail('the cache does not have the entry that was written');
        }
        if ($step % JOBS_PER_FLUSH === 0) {
            $cache->tags([$ownTag])->flush();
        }
    } while (record(WORKER, $step++));
}

$server = parse_url(getenv('URLS'));
$app = Container::getInstance();
$app['redis'] = new RedisManager($app, 'phpredis', [
    'options' => ['prefix' => 'laravel_database_'],
    'default' => ['host' => $server['host'], 'port' => $server['port'], 'password' => $server['pass'] ?? null],
]);
['laravel-queue' => 'runQueue', 'laravel-tags' => 'runTags'][$argv[1]]($app);
