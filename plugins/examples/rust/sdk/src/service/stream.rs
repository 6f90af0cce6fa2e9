//! Response streams that are written as ordinary loops.

use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
pub use tonic::codegen::BoxStream as Stream;

use crate::Result;
use crate::process::exit;

pub struct Sink<T>(mpsc::Sender<Result<T, Status>>);

impl<T> Sink<T> {
    /// Waits until the broker has room for the message.
    pub async fn send(&self, message: T) {
        let _ = self.0.send(Ok(message)).await; // if the broker has hung up, the producer is about to be cancelled
    }
}

/// Runs `produce` until it returns or the broker hangs up. An error becomes the stream's status.
pub fn spawn<T, F>(produce: impl FnOnce(Sink<T>) -> F) -> Stream<T>
where
    T: Send + 'static,
    F: Future<Output = Result<()>> + Send + 'static,
{
    let (sender, messages) = mpsc::channel(1);
    let producer = produce(Sink(sender.clone()));
    tokio::spawn(async move {
        tokio::select! {
            () = sender.closed() => {}
            result = producer => if let Err(error) = result {
                exit::if_fatal(&error);
                let _ = sender.send(Err(error.into())).await;
            }
        }
    });
    Box::pin(ReceiverStream::new(messages))
}
